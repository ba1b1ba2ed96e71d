import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.security.Security;
import java.time.Duration;

/** Java's HttpClient. The arguments are the URL, and "default" or "documented". */
public class Client {
    static HttpClient documented() {
        Security.setProperty("networkaddress.cache.ttl", "2");
        Security.setProperty("networkaddress.cache.negative.ttl", "0");
        HttpClient client = HttpClient.newBuilder()
            .version(HttpClient.Version.HTTP_1_1)
            .build();
        return client;
    }

    static String send(HttpClient client, URI url) {
        HttpRequest request = HttpRequest.newBuilder(url)
            .timeout(Duration.ofSeconds(5))
            .POST(HttpRequest.BodyPublishers.ofString("order"))
            .build();
        try {
            HttpResponse<String> response = client.send(request, HttpResponse.BodyHandlers.ofString());
            return response.statusCode() == 200 ? "ok " + response.body() : "error status " + response.statusCode();
        } catch (Exception e) {
            return "error " + e;
        }
    }

    public static void main(String[] args) throws InterruptedException {
        HttpClient client = args[1].equals("documented") ? documented() : HttpClient.newHttpClient();
        while (true) {
            new Thread(() -> {
                long sent = System.currentTimeMillis();
                String outcome = send(client, URI.create(args[0]));
                System.out.println("result " + sent + " " + System.currentTimeMillis() + " " + outcome);
            }).start();
            Thread.sleep(1000);
        }
    }
}
