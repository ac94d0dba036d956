package squall.agent;

import java.io.File;
import java.io.FileInputStream;
import java.io.IOException;
import java.lang.instrument.ClassFileTransformer;
import java.lang.instrument.Instrumentation;
import java.nio.ByteBuffer;
import java.security.CodeSource;
import java.security.ProtectionDomain;
import java.util.SplittableRandom;

/**
 * Chooses the classes that get switch points: {@code -javaagent:squall-agent.jar[=PREFIX,...]}.
 *
 * <p>The program's own classes always do, and each seed adds an eighth of its libraries' classes.
 */
public final class Agent implements ClassFileTransformer {
  private static final int LIBRARY_ONE_IN = 8;

  private final long seed;
  private final String[] prefixes;
  private final String mainJar;

  private Agent(long seed, String[] prefixes, String mainJar) {
    this.seed = seed;
    this.prefixes = prefixes;
    this.mainJar = mainJar;
  }

  /** Does nothing outside virtual time. */
  public static void premain(String argument, Instrumentation instrumentation) throws IOException {
    if (!SwitchPoints.isSupervised()) return;
    long seed;
    try (FileInputStream entropy = new FileInputStream("/dev/urandom")) { // which Squall seeds
      seed = ByteBuffer.wrap(entropy.readNBytes(Long.BYTES)).getLong();
    }
    SwitchPoints.seed(seed);
    String[] prefixes = argument == null || argument.isEmpty() ? new String[0] : argument.replace('.', '/').split(",");
    String classPath = System.getProperty("java.class.path", "");
    String mainJar = classPath.contains(File.pathSeparator) ? "" : new File(classPath).getName();
    instrumentation.addTransformer(new Agent(seed, prefixes, mainJar));
  }

  @Override
  public byte[] transform(ClassLoader loader, String name, Class<?> old, ProtectionDomain domain, byte[] bytes) {
    if (name == null || name.startsWith("squall/agent/") || !seesAgent(loader)) return null;
    if (!isOwn(name, domain) && new SplittableRandom(seed ^ name.hashCode()).nextInt(LIBRARY_ONE_IN) != 0) return null;
    try {
      return PointInserter.rewrite(bytes);
    } catch (RuntimeException error) {
      System.err.println("squall-agent: " + name + " gets no switch points: " + error);
      return null;
    }
  }

  // This leaves out the JDK, and class loaders that are isolated from the class path.
  private static boolean seesAgent(ClassLoader loader) {
    for (ClassLoader one = loader; one != null; one = one.getParent()) {
      if (one == Agent.class.getClassLoader()) return true;
    }
    return false;
  }

  private boolean isOwn(String name, ProtectionDomain domain) {
    for (String prefix : prefixes) {
      if (name.startsWith(prefix)) return true;
    }
    CodeSource source = domain == null ? null : domain.getCodeSource();
    if (source == null || source.getLocation() == null) return false;
    String place = source.getLocation().toString();
    boolean isFolder = place.startsWith("file:") && !place.endsWith(".jar");
    return isFolder || place.contains("BOOT-INF/classes") || (!mainJar.isEmpty() && place.endsWith("/" + mainJar));
  }
}
