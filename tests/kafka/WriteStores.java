import java.io.ByteArrayInputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.spec.InvalidKeySpecException;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.Properties;
import java.util.Random;
import java.util.TreeSet;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509TrustManager;
import org.apache.kafka.clients.admin.AdminClientConfig;
import org.apache.kafka.common.security.ssl.DefaultSslEngineFactory;
import org.apache.kafka.common.utils.Utils;

/**
 * Writes random stores, each with a properties file that uses it as truststore and as keystore.
 *
 * <p>Arguments: a seed, a number of stores, a directory, and PEM files that have a key and its chain. For each properties
 * file, it prints what a Kafka client takes from it: "refused", or the trusted certificates, the chain and the key in hex.
 */
public class WriteStores {
    static final String[] CIPHERS = {
        "PBEWithSHA1AndDESede", "PBEWithSHA1AndRC2_40", "PBEWithHmacSHA1AndAES_128", "PBEWithHmacSHA256AndAES_256",
        "PBEWithHmacSHA512AndAES_256"
    };
    static final HexFormat HEX = HexFormat.of();
    static Random random;

    record Identity(PrivateKey key, Certificate[] chain) {}

    public static void main(String[] arguments) throws Exception {
        random = new Random(Long.parseUnsignedLong(arguments[0]));
        List<Identity> identities = new ArrayList<>();
        for (int at = 3; at < arguments.length; at++) {
            identities.add(identity(Files.readString(Path.of(arguments[at]))));
        }
        for (int number = 0; number < Integer.parseInt(arguments[1]); number++) {
            Path file = Path.of(arguments[2], number + ".properties");
            try (var out = Files.newOutputStream(file)) {
                writeStore(Path.of(arguments[2], number + pick(".jks", ".p12", "")), identities).store(out, null);
            }
            System.out.println(read(file));
        }
    }

    static Properties writeStore(Path path, List<Identity> identities) throws Exception {
        boolean isJks = random.nextBoolean();
        String password = password(isJks);
        String keyPassword = isJks && random.nextBoolean() ? password(true) : password;
        System.setProperty("keystore.pkcs12.keyProtectionAlgorithm", pick(CIPHERS));
        System.setProperty("keystore.pkcs12.certProtectionAlgorithm", random.nextInt(6) == 0 ? "NONE" : pick(CIPHERS));
        System.setProperty("keystore.pkcs12.macAlgorithm", pick("HmacPBESHA1", "HmacPBESHA256", "HmacPBESHA512", "NONE"));
        for (String count : List.of("keyPbe", "certPbe", "mac")) {
            System.setProperty("keystore.pkcs12." + count + "IterationCount", pick("1", "50", "300"));
        }
        KeyStore store = KeyStore.getInstance(isJks ? "JKS" : "PKCS12");
        store.load(null, null);
        if (random.nextInt(4) > 0) {
            Identity own = identities.get(random.nextInt(identities.size()));
            store.setKeyEntry(pick("client", "Zo\u00eb", "a b"), own.key, keyPassword.toCharArray(), own.chain);
        }
        for (int count = random.nextInt(3) + 1 - store.size(); count > 0; count--) {
            Certificate[] chain = identities.get(random.nextInt(identities.size())).chain;
            store.setCertificateEntry(pick("ca", "root \ud83c\udf33") + count, chain[random.nextInt(chain.length)]);
        }
        try (var out = Files.newOutputStream(path)) {
            store.store(out, password.toCharArray());
        }
        Properties settings = new Properties();
        settings.put("bootstrap.servers", "localhost:9092");
        settings.put("security.protocol", "SSL");
        // In PKCS #12 it is wrong for both roles or for none. Java never decrypts the key in a truststore, so
        // it does not notice a wrong password if nothing else is protected, while kdissect does.
        String forBoth = sometimesWrong(password);
        for (String role : List.of("ssl.truststore.", "ssl.keystore.")) {
            settings.put(role + "location", path.toString());
            settings.put(role + "password", isJks ? sometimesWrong(password) : forBoth);
            if (random.nextBoolean()) {
                settings.put(role + "type", pick("JKS", "PKCS12"));
            }
        }
        if (isJks && random.nextInt(4) == 0) {
            settings.remove("ssl.truststore.password");
        }
        if (isJks && random.nextInt(4) > 0) {
            settings.put("ssl.key.password", sometimesWrong(keyPassword));
        }
        return settings;
    }

    static String read(Path file) throws Exception {
        var settings = new AdminClientConfig(Utils.loadProps(file.toString())).values();
        var factory = new DefaultSslEngineFactory();
        try {
            factory.configure(settings);
        } catch (RuntimeException error) {
            return "refused";
        }
        var managers = TrustManagerFactory.getInstance("PKIX");
        managers.init(factory.truststore());
        var trusted = new TreeSet<String>();
        for (Certificate certificate : ((X509TrustManager) managers.getTrustManagers()[0]).getAcceptedIssuers()) {
            trusted.add(HEX.formatHex(certificate.getEncoded()));
        }
        StringBuilder line = new StringBuilder(String.join("", trusted));
        var password = (org.apache.kafka.common.config.types.Password) settings.get(
                settings.get("ssl.key.password") == null ? "ssl.keystore.password" : "ssl.key.password");
        KeyStore store = factory.keystore();
        for (String alias : Collections.list(store.aliases())) {
            if (store.isKeyEntry(alias)) {
                for (Certificate certificate : store.getCertificateChain(alias)) {
                    line.append(" ").append(HEX.formatHex(certificate.getEncoded()));
                }
                line.append(" ").append(HEX.formatHex(store.getKey(alias, password.value().toCharArray()).getEncoded()));
            }
        }
        return line.toString();
    }

    /** For PKCS #12, Java accepts only ASCII. */
    static String password(boolean isUnicode) {
        StringBuilder text = new StringBuilder("p");
        for (int count = random.nextInt(70); count > 0; count--) {
            text.append(isUnicode && random.nextInt(9) == 0
                    ? pick("\u00e4", "\u20ac", "\ud83d\udd11")
                    : pick("a", "Z", "7", " ", "\\", "#", "=", ":", "\""));
        }
        return text + "d";
    }

    static String sometimesWrong(String password) {
        return random.nextInt(12) == 0 ? password + "x" : password;
    }

    static String pick(String... choices) {
        return choices[random.nextInt(choices.length)];
    }

    static Identity identity(String pem) throws Exception {
        var key = new PKCS8EncodedKeySpec(Base64.getMimeDecoder().decode(pem.split("-----")[2]));
        byte[] certificates = pem.substring(pem.indexOf("-----BEGIN CERTIFICATE")).getBytes();
        var chain = CertificateFactory.getInstance("X.509").generateCertificates(new ByteArrayInputStream(certificates));
        try {
            return new Identity(KeyFactory.getInstance("EC").generatePrivate(key), chain.toArray(Certificate[]::new));
        } catch (InvalidKeySpecException error) {
            return new Identity(KeyFactory.getInstance("RSA").generatePrivate(key), chain.toArray(Certificate[]::new));
        }
    }
}
