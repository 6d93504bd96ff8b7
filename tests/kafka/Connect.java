import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.utils.Utils;

/** Connects with each properties file, as Kafka's tools do, and prints the id of the cluster. */
public class Connect {
    public static void main(String[] files) throws Exception {
        for (String file : files) {
            try (Admin admin = Admin.create(Utils.loadProps(file))) {
                System.out.println(admin.describeCluster().clusterId().get());
            }
        }
    }
}
