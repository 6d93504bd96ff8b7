import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/** Prints the timestamp, the key, the value and the headers of each record in partition 0: BROKER TOPIC. */
public class ReadRecords {
    public static void main(String[] arguments) {
        var partition = new TopicPartition(arguments[1], 0);
        var bytes = new ByteArrayDeserializer();
        try (var consumer = new KafkaConsumer<>(Map.<String, Object>of("bootstrap.servers", arguments[0]), bytes, bytes)) {
            consumer.assign(List.of(partition));
            consumer.seek(partition, 0);
            long end = consumer.endOffsets(List.of(partition)).get(partition);
            for (int polls = 0; polls < 60 && consumer.position(partition) < end; polls++) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    System.out.print(record.timestamp() + " " + hex(record.key()) + " " + hex(record.value()));
                    record.headers().forEach(header -> System.out.print(" " + header.key() + "=" + hex(header.value())));
                    System.out.println();
                }
            }
        }
    }

    private static String hex(byte[] bytes) {
        return bytes == null ? "null" : HexFormat.of().formatHex(bytes);
    }
}
