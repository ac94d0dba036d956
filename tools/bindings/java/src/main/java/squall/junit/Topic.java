package squall.junit;

import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.Map;

/** A topic that a test needs. It encodes its own request, so that the project alone chooses the version of kafka-clients. */
record Topic(String name, int partitions, Map<String, ?> config) {
  private static final int CREATE_TOPICS = 19;
  private static final int API_VERSION = 4;
  private static final int TIMEOUT_MS = ServerProcess.TIMEOUT_SECONDS * 1000;

  Topic {
    if (partitions < 1) throw new IllegalArgumentException("topic \"" + name + "\" needs at least 1 partition");
    config = Map.copyOf(config);
  }

  /** Creates the topic with one replica, on the broker at this loopback port. */
  void create(int port) throws IOException {
    try (var socket = new Socket(Proxy.NO_PROXY)) {
      socket.connect(new InetSocketAddress("127.0.0.1", port), TIMEOUT_MS);
      socket.setSoTimeout(TIMEOUT_MS);
      byte[] request = request();
      socket.getOutputStream().write(ByteBuffer.allocate(4 + request.length).putInt(request.length).put(request).array());
      var response = new DataInputStream(socket.getInputStream());
      response.skipNBytes(16); // size, correlation id, throttle time, topic count
      response.skipNBytes(response.readShort()); // name
      short error = response.readShort();
      String message = new String(response.readNBytes(Math.max(0, response.readShort())), "UTF-8");
      if (error != 0) throw new IllegalArgumentException("cannot create topic \"" + name + "\" (error " + error + "): " + message);
    }
  }

  private byte[] request() throws IOException {
    var bytes = new ByteArrayOutputStream();
    var out = new DataOutputStream(bytes);
    out.writeShort(CREATE_TOPICS);
    out.writeShort(API_VERSION);
    out.writeInt(0); // correlation id
    out.writeUTF("squall-junit");
    out.writeInt(1); // topics
    out.writeUTF(name);
    out.writeInt(partitions);
    out.writeShort(1); // replication factor
    out.writeInt(0); // assignments
    out.writeInt(config.size());
    for (var setting : config.entrySet()) {
      out.writeUTF(setting.getKey());
      out.writeUTF(setting.getValue().toString());
    }
    out.writeInt(TIMEOUT_MS / 2);
    out.writeBoolean(false); // validate only
    return bytes.toByteArray();
  }
}
