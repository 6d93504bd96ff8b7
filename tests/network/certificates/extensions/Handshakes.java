import java.io.FileInputStream;
import java.net.URI;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import javax.net.ssl.*;

/** Takes a PEM file of CAs and some HOST:PORT. Prints for each whether Java accepts it, with Kafka's defaults. */
class Handshakes {
    public static void main(String[] args) throws Exception {
        var roots = KeyStore.getInstance("PKCS12");
        roots.load(null, null);
        for (var root : CertificateFactory.getInstance("X.509").generateCertificates(new FileInputStream(args[0]))) {
            roots.setCertificateEntry("root" + roots.size(), root);
        }
        var trust = TrustManagerFactory.getInstance("PKIX");
        trust.init(roots);
        var context = SSLContext.getInstance("TLS");
        context.init(null, trust.getTrustManagers(), null);
        for (int i = 1; i < args.length; i++) {
            var broker = URI.create("//" + args[i]);
            try (var socket = (SSLSocket) context.getSocketFactory().createSocket(broker.getHost(), broker.getPort())) {
                var parameters = socket.getSSLParameters();
                parameters.setEndpointIdentificationAlgorithm("https");
                socket.setSSLParameters(parameters);
                socket.startHandshake();
                System.out.println("accepted");
            } catch (SSLHandshakeException refusal) {
                System.out.println("refused");
            }
        }
    }
}
