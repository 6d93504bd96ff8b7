import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Writes to twelve partitions of three topics in each request, and reads them. The topic payments is compacted, so it rejects
 * the batches with a record that has no key. See record_many_partitions.sh.
 *
 * <p>Usage: ManyPartitions.java BROKER. It prints "ready" once its connections are open, and goes on after a line of input.
 */
public class ManyPartitions {
    static final List<String> TOPICS = List.of("orders", "payments", "shipments");
    static final int PARTITIONS = 4;

    public static void main(String[] arguments) throws Exception {
        String broker = arguments[0];
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", broker, "client.id", "lag-exporter"));
             var producer = new KafkaProducer<>(
                 Map.of("bootstrap.servers", broker, "client.id", "checkout", "linger.ms", 60_000, "delivery.timeout.ms", 120_000,
                        "enable.idempotence", false),
                 new StringSerializer(), new StringSerializer());
             var consumer = new KafkaConsumer<>(
                 Map.of("bootstrap.servers", broker, "client.id", "billing", "group.id", "billing", "auto.offset.reset", "earliest",
                        "enable.auto.commit", false, "fetch.min.bytes", 100_000),
                 new StringDeserializer(), new StringDeserializer())) {
            admin.createTopics(TOPICS.stream().map(ManyPartitions::topic).toList()).all().get();
            Thread.sleep(2000);
            consumer.subscribe(TOPICS);
            write(producer, consumer, 0);
            System.out.println("ready");
            System.in.read();
            for (int round = 1; round <= 4; round++) {
                write(producer, consumer, round);
            }
            admin.describeTopics(TOPICS).allTopicNames().get();
            System.out.println("done");
            System.in.read();
        }
    }

    static NewTopic topic(String name) {
        String policy = name.equals("payments") ? "compact" : "delete";
        return new NewTopic(name, PARTITIONS, (short) 1).configs(Map.of("cleanup.policy", policy));
    }

    static void write(KafkaProducer<String, String> producer, KafkaConsumer<String, String> consumer, int round) {
        int accepted = 0;
        for (String topic : TOPICS) {
            for (int partition = 0; partition < PARTITIONS; partition++) {
                boolean lacksKey = topic.equals("payments") && partition == 2 && round % 2 == 1;
                int records = 1 + (round + partition) % 3;
                for (int record = 0; record < records; record++) {
                    int order = 1000 + 100 * round + 10 * partition + record;
                    String key = lacksKey && record == 0 ? null : "A-" + order;
                    producer.send(new ProducerRecord<>(topic, partition, key, "{\"order\":" + order + "}"));
                }
                accepted += lacksKey ? 0 : records;
            }
        }
        producer.flush();
        while (accepted > 0) {
            accepted -= consumer.poll(Duration.ofSeconds(1)).count();
        }
        consumer.commitSync();
    }
}
