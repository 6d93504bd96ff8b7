import kafka.server.KafkaConfig;
import org.apache.kafka.coordinator.group.GroupConfig;
import org.apache.kafka.server.metrics.ClientMetricsConfigs;
import org.apache.kafka.storage.internals.log.LogConfig;

/** Prints the names of the configs of brokers, topics, groups and client metrics. */
public class ConfigNames {
    public static void main(String[] arguments) {
        KafkaConfig.configDef().names().forEach(System.out::println);
        LogConfig.configNames().forEach(System.out::println);
        GroupConfig.configNames().forEach(System.out::println);
        ClientMetricsConfigs.configDef().names().forEach(System.out::println);
    }
}
