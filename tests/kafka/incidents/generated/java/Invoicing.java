import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** A pipeline that writes an invoice for each order, in the rounds that pipeline.py describes. */
public class Invoicing implements ConsumerRebalanceListener {
    private final Application application;
    private final JsonNode pipeline;
    private final String commits;
    private final boolean isTransactional;
    private final KafkaConsumer<String, String> consumer;
    private final KafkaProducer<String, String> producer;
    // The offsets at which the current round began, and those at which the next one begins.
    private final Map<TopicPartition, Long> first = new HashMap<>();
    private final Map<TopicPartition, OffsetAndMetadata> next = new HashMap<>();
    private long deadline;
    private boolean isBroken;

    public static void main(String[] arguments) throws Exception {
        new Invoicing(new Application(arguments[0])).run();
        System.exit(0);
    }

    Invoicing(Application application) {
        this.application = application;
        pipeline = application.group.get("pipeline");
        commits = application.group.get("commits").asText();
        isTransactional = pipeline.get("is_transactional").asBoolean();
        var reading = application.settings("consumer");
        // A failed round then leaves no record behind that was polled and not processed.
        reading.put("max.poll.records", "1");
        consumer = new KafkaConsumer<>(reading, new StringDeserializer(), new StringDeserializer());
        producer = new KafkaProducer<>(application.settings("producer"), new StringSerializer(), new StringSerializer());
    }

    void run() {
        if (isTransactional) {
            producer.initTransactions();
        }
        consumer.subscribe(List.of(application.topic("orders")), this);
        application.note("ready");
        while (!application.isClosing() && !isBroken) {
            application.waitWhileStalled();
            try {
                consumer.poll(Duration.ofMillis(50)).forEach(this::process);
                if (System.currentTimeMillis() >= deadline) {
                    endRound();
                }
            } catch (RuntimeException error) {
                fail(error);
            }
        }
        application.note("closing");
        // This revokes the partitions, which ends the round.
        consumer.close();
        producer.close();
    }

    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> partitions) {}

    @Override
    public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
        try {
            endRound();
        } catch (RuntimeException error) {
            fail(error);
        }
    }

    @Override
    public void onPartitionsLost(Collection<TopicPartition> partitions) {
        abort();
    }

    private void process(ConsumerRecord<String, String> order) {
        application.process(order.topic(), order.partition(), order.offset());
        var isFirst = first.isEmpty();
        var partition = new TopicPartition(order.topic(), order.partition());
        first.putIfAbsent(partition, order.offset());
        next.put(partition, new OffsetAndMetadata(order.offset() + 1));
        if (isFirst) {
            deadline = System.currentTimeMillis() + Math.round(pipeline.get("round_seconds").asDouble() * 1000);
            if (isTransactional) {
                producer.beginTransaction();
            }
        }
        var value = application.derive(Application.name(order.value()));
        Long timestamp = pipeline.get("keeps_timestamps").asBoolean() ? order.timestamp() : null;
        var invoice = new ProducerRecord<>(application.topic("invoices"), null, timestamp, order.key(), value);
        producer.send(invoice, (written, error) -> {
            var name = Application.name(value);
            if (error == null) {
                application.note("acknowledged", "record", name, "topic", written.topic(),
                        "partition", written.partition(), "offset", written.offset());
            } else {
                application.note("failed", "record", name, "text", error.toString());
            }
        });
    }

    private void endRound() {
        if (first.isEmpty()) {
            return;
        }
        var offsets = Map.copyOf(next);
        if (commits.equals("in-transaction")) {
            producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
        }
        if (isTransactional) {
            producer.commitTransaction();
            application.note("transaction", "text", "committed");
        } else {
            producer.flush();
        }
        first.clear();
        next.clear();
        if (commits.equals("each")) {
            consumer.commitSync(offsets);
        }
        if (!commits.equals("auto")) {
            offsets.forEach((at, to) -> application.notePlace("committed", at.topic(), at.partition(), to.offset()));
        }
    }

    /** Aborts the round, and goes back to its first orders. */
    private void fail(RuntimeException error) {
        application.noteError(error);
        var offsets = Map.copyOf(first);
        abort();
        for (var partition : consumer.assignment()) {
            if (offsets.containsKey(partition) && !isBroken) {
                application.notePlace("rewound", partition.topic(), partition.partition(), offsets.get(partition));
                consumer.seek(partition, offsets.get(partition));
            }
        }
    }

    private void abort() {
        var isOpen = isTransactional && !first.isEmpty();
        first.clear();
        next.clear();
        if (!isOpen) {
            return;
        }
        try {
            producer.abortTransaction();
            application.note("transaction", "text", "aborted");
        } catch (RuntimeException error) {
            application.noteError(error);
            isBroken = true;
        }
    }
}
