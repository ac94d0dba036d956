package squall.junit;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.util.Map;

/** A client of the control API of {@code squall serve}. It ignores the JVM's proxy settings. */
record ControlClient(String url) {
  /** Sends a POST, or a GET if the body is null. */
  Json call(String path, Map<String, ?> body) {
    try {
      var connection = (HttpURLConnection) URI.create(url + path).toURL().openConnection(Proxy.NO_PROXY);
      connection.setConnectTimeout(ServerProcess.TIMEOUT_SECONDS * 1000);
      connection.setReadTimeout(ServerProcess.TIMEOUT_SECONDS * 1000);
      connection.setRequestProperty("Accept", "application/json");
      connection.setRequestProperty("Connection", "close");
      if (body != null) {
        byte[] bytes = Json.write(body).getBytes(UTF_8);
        connection.setRequestProperty("Content-Type", "application/json");
        connection.setDoOutput(true);
        connection.setFixedLengthStreamingMode(bytes.length); // also prevents a retry, which could inject a fault twice
        connection.getOutputStream().write(bytes);
      }
      int status = connection.getResponseCode();
      try (InputStream stream = status == 200 ? connection.getInputStream() : connection.getErrorStream()) {
        if (stream == null) throw new IOException("HTTP status " + status);
        Json reply = Json.parse(new String(stream.readAllBytes(), UTF_8));
        if (status == 200) return reply;
        String error = reply.get("error").asText();
        throw status == 400 ? new IllegalArgumentException(error) : new IllegalStateException(error);
      }
    } catch (IOException error) {
      throw new UncheckedIOException("the cluster did not respond to " + path, error);
    }
  }
}
