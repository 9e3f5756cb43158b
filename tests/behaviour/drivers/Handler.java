// The handler of examples/java/Worker.java in the behaviour suite. ../clients.py says what the payloads mean.
import fila.v1.Queue.LeasedTask;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

final class Handler {
  static void run(LeasedTask task) throws Exception {
    System.err.print("begins " + task.getTaskId() + " " + task.getAttempt() + "\n");
    List<String> words = List.of(task.getPayload().toStringUtf8().split(" "));
    if (words.get(0).equals("until")) {
      while (!Files.exists(Path.of(words.get(1)))) pauseDeaf();
      words = words.subList(2, words.size());
    }
    try {
      act(task, words);
      System.err.print("returns " + task.getTaskId() + "\n");
    } catch (InterruptedException stopped) {
      System.err.print("stops " + task.getTaskId() + "\n");
      if (!words.get(0).equals("quit")) throw stopped;
    }
  }

  private static void act(LeasedTask task, List<String> words) throws Exception {
    switch (words.get(0)) {
      case "echo" -> {}
      case "sleep" -> Thread.sleep(1000 * Long.parseLong(words.get(1)));
      case "hang" -> Thread.sleep(task.getAttempt() <= Integer.parseInt(words.get(1)) ? 3_600_000 : 0);
      case "quit" -> Thread.sleep(task.getAttempt() == 1 ? 3_600_000 : 0);
      case "stuck" -> { while (true) pauseDeaf(); }
      case "spin" -> {
        long end = System.nanoTime() + 1_000_000_000 * Long.parseLong(words.get(1));
        while (System.nanoTime() - end < 0) continue;
      }
      case "crash" -> throw new StackOverflowError("crashed");  // not an Exception
      case "garble" -> throw new IOException("garbled " + "\ud800".repeat(9_000_000));
      default -> throw new IOException("failed");
    }
  }

  private static void pauseDeaf() {
    try {
      Thread.sleep(50);
    } catch (InterruptedException ignored) {
      // as a handler that never looks whether it should stop
    }
  }
}
