import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.Properties;
import java.util.Scanner;
import java.util.concurrent.atomic.AtomicInteger;

/** The order that run_java of application.py passes as JSON, its later commands, and the journal. */
public class Application {
    private static final ObjectMapper JSON = new ObjectMapper();

    final JsonNode order;
    final JsonNode group;
    private final FileOutputStream journal;
    private final AtomicInteger records = new AtomicInteger();
    private volatile String command = "run";

    Application(String json) throws IOException {
        order = JSON.readTree(json);
        group = order.get("group");
        journal = new FileOutputStream(order.get("journal").asText(), true);
        var listener = new Thread(() -> {
            for (var lines = new Scanner(System.in); lines.hasNextLine(); ) {
                command = lines.nextLine();
            }
        });
        listener.setDaemon(true);
        listener.start();
    }

    Properties settings(String client) {
        return JSON.convertValue(order.get("settings").get(client), Properties.class);
    }

    String topic(String name) {
        return order.get(name).asText();
    }

    boolean isClosing() {
        return command.equals("close");
    }

    void waitWhileStalled() {
        while (command.equals("stall")) {
            sleep(0.05);
        }
    }

    /** Notes a record, and takes the time that the plan gives for processing it. */
    void process(String topic, int partition, long offset) {
        notePlace("got", topic, partition, offset);
        sleep(group.get("processing").asDouble());
        notePlace("processed", topic, partition, offset);
    }

    /** Notes a record that is about to be sent, and returns its value. Its name ends with those of its sources. */
    String derive(String sources) {
        var name = order.get("mark").asInt() + "." + records.getAndIncrement() + "<" + sources;
        note("sent", "record", name);
        return name + " " + "-".repeat(Math.max(0, 199 - name.length()));
    }

    static String name(String value) {
        return value.substring(0, value.indexOf(' '));
    }

    void notePlace(String did, String topic, int partition, long offset) {
        note(did, "topic", topic, "partition", partition, "offset", offset);
    }

    void noteError(Throwable error) {
        var text = error.toString();
        note("error", "text", text.substring(0, Math.min(200, text.length())));
    }

    /** Writes one line at once, since the process can be killed at any time. Names and values alternate. */
    void note(String did, Object... facts) {
        var line = JSON.createObjectNode().put("time", System.currentTimeMillis() / 1000.0).put("did", did);
        for (int at = 0; at < facts.length; at += 2) {
            line.putPOJO((String) facts[at], facts[at + 1]);
        }
        try {
            journal.write((JSON.writeValueAsString(line) + "\n").getBytes(StandardCharsets.UTF_8));
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    static void sleep(double seconds) {
        try {
            Thread.sleep(Math.round(seconds * 1000));
        } catch (InterruptedException error) {
            throw new IllegalStateException(error);
        }
    }
}
