import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Writes three batches to KAFKA_BOOTSTRAP_SERVERS, and prints the records from the beginning. */
public class ThreeBatches {
    static final String ADDRESS = System.getenv("KAFKA_BOOTSTRAP_SERVERS");
    static final String TOPIC = "letters";

    public static void main(String[] arguments) throws Exception {
        write();
        read();
    }

    static void write() throws Exception {
        // Only flush() ends a batch, however slow the machine is.
        Map<String, Object> config = Map.of("bootstrap.servers", ADDRESS, "linger.ms", 60_000);
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            for (var batch : List.of(List.of("a", "b"), List.of("c"), List.of("d", "e", "f"))) {
                var results = batch.stream().map(value -> producer.send(new ProducerRecord<>(TOPIC, value))).toList();
                producer.flush();
                for (var result : results) {
                    result.get();
                }
            }
        }
    }

    static void read() {
        Map<String, Object> config = Map.of("bootstrap.servers", ADDRESS);
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            var partition = new TopicPartition(TOPIC, 0);
            consumer.assign(List.of(partition));
            consumer.seekToBeginning(List.of(partition));
            long end = consumer.endOffsets(List.of(partition)).get(partition);
            var deadline = Instant.now().plusSeconds(120);
            while (consumer.position(partition) < end && Instant.now().isBefore(deadline)) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    System.out.println(record.offset() + " " + record.value());
                }
            }
        }
    }
}
