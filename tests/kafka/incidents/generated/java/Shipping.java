import java.time.Duration;
import java.util.List;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** A member of a share group. */
public class Shipping {
    public static void main(String[] arguments) throws Exception {
        var application = new Application(arguments[0]);
        var settings = application.settings("consumer");
        try (var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(application.topic("orders")));
            application.note("ready");
            while (!application.isClosing()) {
                try {
                    work(application, consumer);
                } catch (RuntimeException error) {
                    application.noteError(error);
                    Application.sleep(0.3);
                }
            }
            application.note("closing");
        }
        System.exit(0);
    }

    static void work(Application application, KafkaShareConsumer<String, String> consumer) {
        var isExplicit = !application.group.get("commits").asText().equals("auto");
        var releasesEvery = application.group.get("share").get("releases_every").asInt(0);
        var orders = consumer.poll(Duration.ofMillis(300));
        for (var order : orders) {
            // It stalls with a record in hand, whose lock then expires.
            application.waitWhileStalled();
            application.process(order.topic(), order.partition(), order.offset());
            if (releasesEvery > 0 && order.offset() % releasesEvery == 0) {
                consumer.acknowledge(order, AcknowledgeType.RELEASE);
                application.notePlace("released", order.topic(), order.partition(), order.offset());
            } else if (isExplicit) {
                consumer.acknowledge(order, AcknowledgeType.ACCEPT);
            }
        }
        if (isExplicit && !orders.isEmpty()) {
            consumer.commitSync().values().forEach(outcome -> outcome.ifPresent(application::noteError));
        }
    }
}
