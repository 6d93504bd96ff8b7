import java.util.List;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.coordinator.group.GroupConfig;
import org.apache.kafka.server.metrics.ClientMetricsConfigs;
import org.apache.kafka.storage.internals.log.LogConfig;

/** Prints the name and the type of each config of brokers, topics, groups and client metrics. */
public class ConfigNames {
    public static void main(String[] arguments) {
        for (String name : LogConfig.configNames()) {
            System.out.println(name + " " + LogConfig.configType(name).get());
        }
        for (String name : GroupConfig.configNames()) {
            System.out.println(name + " " + GroupConfig.configType(name).get());
        }
        for (ConfigDef configs : List.of(KafkaConfig.configDef(), ClientMetricsConfigs.configDef())) {
            configs.configKeys().forEach((name, key) -> System.out.println(name + " " + key.type));
        }
    }
}
