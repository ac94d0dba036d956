package squall.junit;

/** Starts both kinds of server, prints the ids of all child processes, and exits at the end of its input. */
final class StartAndWait {
  public static void main(String[] arguments) throws Exception {
    new SquallBroker().start();
    SquallCluster.builder().brokers(1).build().start();
    System.out.println(ProcessHandle.current().descendants().map(ProcessHandle::pid).toList());
    System.in.read();
  }
}
