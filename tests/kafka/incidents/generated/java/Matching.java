import java.time.Duration;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.JoinWindows;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.ValueJoiner;
import org.apache.kafka.streams.processor.StateRestoreListener;
import org.apache.kafka.streams.processor.api.ContextualFixedKeyProcessor;
import org.apache.kafka.streams.processor.api.FixedKeyRecord;

/** A Kafka Streams application that joins orders and payments to invoices, and counts the orders of each key. */
public class Matching implements StateRestoreListener {
    private static final Duration WINDOW = Duration.ofSeconds(3);
    // Longer than a recording, so that no record is dropped for being late.
    private static final Duration GRACE = Duration.ofMinutes(5);

    private final Application application;

    public static void main(String[] arguments) throws Exception {
        new Matching(new Application(arguments[0])).run();
        System.exit(0);
    }

    Matching(Application application) {
        this.application = application;
    }

    void run() {
        var settings = application.settings("streams");
        settings.put("default.key.serde", Serdes.StringSerde.class);
        settings.put("default.value.serde", Serdes.StringSerde.class);
        var streams = new KafkaStreams(topology(), new StreamsConfig(settings));
        streams.setGlobalStateRestoreListener(this);
        streams.setStateListener((state, previous) -> {
            if (state == KafkaStreams.State.RUNNING) {
                application.note("ready");
            }
        });
        streams.setUncaughtExceptionHandler(error -> {
            application.noteError(error);
            return StreamThreadExceptionResponse.REPLACE_THREAD;
        });
        streams.start();
        while (!application.isClosing()) {
            Application.sleep(0.05);
        }
        application.note("closing");
        streams.close();
    }

    private Topology topology() {
        var builder = new StreamsBuilder();
        var orders = read(builder, "orders");
        var payments = read(builder, "payments");
        orders.groupByKey().count(Materialized.as("counts"));
        ValueJoiner<String, String, String> joiner =
                (order, payment) -> application.derive(Application.name(order) + "+" + Application.name(payment));
        var invoices = application.group.get("join").get("is_windowed").asBoolean()
                ? orders.join(payments, joiner, JoinWindows.ofTimeDifferenceAndGrace(WINDOW, GRACE))
                : orders.join(payments.toTable(Materialized.as("paid")), joiner);
        invoices.to(application.topic("invoices"));
        return builder.build();
    }

    private KStream<String, String> read(StreamsBuilder builder, String topic) {
        return builder.<String, String>stream(application.topic(topic)).processValues(Noting::new);
    }

    private class Noting extends ContextualFixedKeyProcessor<String, String, String> {
        @Override
        public void process(FixedKeyRecord<String, String> record) {
            application.waitWhileStalled();
            var source = context().recordMetadata().orElseThrow();
            application.process(source.topic(), source.partition(), source.offset());
            context().forward(record);
        }
    }

    @Override
    public void onRestoreStart(TopicPartition changelog, String store, long start, long end) {
        application.notePlace("restoring", changelog.topic(), changelog.partition(), end);
    }

    @Override
    public void onBatchRestored(TopicPartition changelog, String store, long end, long records) {}

    @Override
    public void onRestoreEnd(TopicPartition changelog, String store, long records) {
        application.note("restored", "topic", changelog.topic(), "partition", changelog.partition());
    }
}
