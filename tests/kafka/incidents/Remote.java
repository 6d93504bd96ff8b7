import com.fasterxml.jackson.databind.ObjectMapper;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Scanner;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The Java client, driven by the class Remote of clients.py. Arguments: role, topic, settings as JSON. */
public class Remote {
    static KafkaProducer<String, String> producer;
    static KafkaConsumer<String, String> consumer;

    public static void main(String[] arguments) throws Exception {
        var settings = new ObjectMapper().readValue(arguments[2], Properties.class);
        for (var lines = new Scanner(System.in); lines.hasNextLine(); ) {
            try {
                System.out.println("ok " + run(arguments[0], arguments[1], settings, lines.nextLine().split("\t")));
            } catch (RuntimeException error) {
                System.out.println(error.toString().replace('\n', ' '));
            }
        }
    }

    static String run(String role, String topic, Properties settings, String[] command) throws Exception {
        switch (command[0]) {
            case "open" -> {
                if (role.equals("producer")) {
                    producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
                } else {
                    settings.put("max.poll.records", "1");
                    consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
                    consumer.subscribe(List.of(topic));
                }
            }
            case "send" -> producer.send(new ProducerRecord<>(topic, command[1].isEmpty() ? null : command[1], command[2]));
            case "deliver" -> {
                var record = new ProducerRecord<>(topic, command[1].isEmpty() ? null : command[1], command[2]);
                try {
                    var written = producer.send(record).get();
                    return written.partition() + " " + written.offset();
                } catch (ExecutionException error) {
                    throw new IllegalStateException(error.getCause());
                }
            }
            case "init" -> producer.initTransactions();
            case "transact" -> {
                producer.beginTransaction();
                for (int index = 1; index < command.length; index++) {
                    producer.send(new ProducerRecord<>(topic, command[index]));
                }
                producer.commitTransaction();
            }
            case "subscribe" -> consumer.subscribe(List.of(command).subList(1, command.length));
            case "poll" -> {
                for (var record : consumer.poll(Duration.ofMillis(300))) {
                    return record.partition() + " " + record.offset();
                }
            }
            case "commit" -> consumer.commitSync(Map.of(partition(topic, command), offset(command)));
            case "seek" -> consumer.seek(partition(topic, command), offset(command));
            case "close" -> (producer == null ? consumer : producer).close();
            default -> throw new IllegalArgumentException(command[0]);
        }
        return "";
    }

    static TopicPartition partition(String topic, String[] command) {
        return new TopicPartition(topic, Integer.parseInt(command[1]));
    }

    static OffsetAndMetadata offset(String[] command) {
        return new OffsetAndMetadata(Long.parseLong(command[2]));
    }
}
