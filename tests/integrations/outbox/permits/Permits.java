import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import muniment.client.DeniedException;
import muniment.client.MunimentClient;
import muniment.client.records.LedgerRecord;
import muniment.v1.RecordOuterClass;

/** A provider's service in the province scenario, as main.go describes. */
final class Permits {
  private Permits() {}

  public static void main(String[] arguments) throws Exception {
    Path contextsFile = Path.of(arguments[0]);

    try (var client = MunimentClient.builder().context(contextsFile, arguments[1]).build();
        var callers = Executors.newVirtualThreadPerTaskExecutor()) {
      List<Future<String>> results = new ArrayList<>();
      for (String encoded : List.of(arguments).subList(2, arguments.length)) {
        byte[] bytes = Base64.getDecoder().decode(encoded);
        LedgerRecord planned = LedgerRecord.fromMessage(RecordOuterClass.Record.parseFrom(bytes));
        results.add(callers.submit(() -> ask(client, planned)));
      }

      for (Future<String> result : results) {
        System.out.println(result.get());
      }
    }
  }

  private static String ask(MunimentClient client, LedgerRecord planned) {
    try {
      return Long.toString(client.permit(planned).submitted().leaf());
    } catch (DeniedException denied) {
      return "denied";
    }
  }
}
