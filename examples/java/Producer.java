// usage: java Producer COUNT    adds COUNT tasks, each once, even if nodes fail meanwhile (../README.md has the settings)
import com.google.protobuf.ByteString;
import fila.v1.Queue.EnqueueRequest;
import fila.v1.Queue.NewTask;
import java.util.UUID;

public final class Producer {
  public static void main(String[] arguments) throws Exception {
    if (arguments.length != 1) throw new IllegalArgumentException("usage: java Producer COUNT");
    var connection = new Connection();
    for (int number = 0; number < Integer.parseInt(arguments[0]); number++) {
      // Every try has the same ids, so the task is added once.
      var task = NewTask.newBuilder().setTaskId(UUID.randomUUID().toString()).setRequestId(UUID.randomUUID().toString())
          .setPayload(ByteString.copyFromUtf8("task " + number));
      var request = EnqueueRequest.newBuilder().setQueue(Settings.QUEUE).setTask(task).build();
      System.out.println(connection.retrying(() -> connection.stub().enqueue(request)).getReceipt().getTaskId());
    }
    connection.channel.shutdownNow();
  }
}
