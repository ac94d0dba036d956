/** Keeps storing young objects in old arrays, which gives the collector's own threads work. */
public class Garbage {
  public static void main(String[] words) throws InterruptedException {
    Object[][] tables = new Object[1_500][2_500];
    System.gc();
    for (int round = 0; round < 25; round++) {
      for (Object[] table : tables) {
        for (int at = round; at < table.length; at += 90) table[at] = new long[6];
      }
      Thread.sleep(15);
    }
    System.out.println("done");
  }
}
