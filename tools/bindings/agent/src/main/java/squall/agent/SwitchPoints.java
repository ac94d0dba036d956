package squall.agent;

import java.io.File;
import java.util.Arrays;
import java.util.SplittableRandom;

/**
 * The switch points of a JVM. A point asks for a file below a path that Squall's supervisor knows.
 *
 * <p>The supervisor then lets other threads run, and may delay this one. It runs one thread at a time, so the counters need no lock.
 */
public final class SwitchPoints {
  private static final String FOLDER = "/run/squall/.switch/";
  // A switch costs as much as a system call, so a point that is passed often is used less and less.
  private static final int FREQUENT_PASSES = 128;

  private static final class Point {
    final File file;
    final int oneIn;
    long state;
    long passes;

    Point(String place, long seed) {
      SplittableRandom random = new SplittableRandom(seed ^ place.hashCode());
      file = new File(FOLDER + place);
      oneIn = 2 << random.nextInt(3);
      state = random.nextLong();
    }
  }

  private static volatile Point[] points = new Point[1024];
  private static int count;
  private static long seed;

  private SwitchPoints() {}

  static boolean isSupervised() {
    return new File(FOLDER + "start").canRead();
  }

  static synchronized void seed(long value) {
    seed = value;
  }

  /** Returns the argument for {@link #pass}. */
  static synchronized int add(String place) {
    Point[] all = count < points.length ? points : Arrays.copyOf(points, 2 * count);
    all[count] = new Point(place, seed);
    points = all;
    return count++;
  }

  /** The inserted code calls this. */
  public static void pass(int number) {
    Point point = points[number];
    point.state = point.state * 6364136223846793005L + 1442695040888963407L;
    if ((point.state >>> 24) % (point.oneIn * (1 + point.passes++ / FREQUENT_PASSES)) == 0) point.file.canRead();
  }
}
