import java.util.*;
import com.fasterxml.jackson.databind.ObjectMapper;
import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.clients.producer.ProducerConfig;
import org.apache.kafka.clients.producer.internals.BuiltInPartitioner;

/** Prints Kafka's configs, and the partitions of keys. Arguments: PARTITIONS HEX_KEY... */
public class Probe {
    public static void main(String[] arguments) throws Exception {
        var defaults = new HashMap<String, String>();
        for (var all : List.of(ConsumerConfig.configDef(), ProducerConfig.configDef())) {
            all.configKeys().forEach((name, key) -> defaults.put(name, String.valueOf(key.defaultValue)));
        }
        var others = new TreeSet<>(kafka.server.KafkaConfig.configDef().names());
        others.addAll(org.apache.kafka.storage.internals.log.LogConfig.configNames());
        others.addAll(org.apache.kafka.coordinator.group.GroupConfig.configNames());

        int count = Integer.parseInt(arguments[0]);
        var partitions = Arrays.stream(arguments).skip(1)
            .map(key -> BuiltInPartitioner.partitionForKey(HexFormat.of().parseHex(key), count)).toList();
        var java = Map.of("defaults", defaults, "partitions", Map.of("murmur2", partitions), "server_configs", others);
        new ObjectMapper().writeValue(System.out, Map.of("java", java));
    }
}
