package example;

import java.nio.file.Path;
import muniment.client.MunimentClient;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.ApplicationRunner;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;

/** Publishes the data sets that the command line names. */
@SpringBootApplication
public class Application {
  /** Takes {@code --muniment.contexts=FILE}, and names such as {@code dataset:lawyers}. */
  public static void main(String[] args) {
    SpringApplication.run(Application.class, args).close();
  }

  /** One client serves all threads. Spring closes it when the application stops. */
  @Bean
  MunimentClient muniment(
      @Value("${muniment.contexts}") String file, @Value("${muniment.context}") String name) {
    return MunimentClient.builder().context(Path.of(file), name).build();
  }

  @Bean
  ApplicationRunner publishArguments(Catalogue catalogue) {
    return arguments -> {
      for (String dataSet : arguments.getNonOptionArgs()) {
        long leaf = catalogue.publish(dataSet).leaf().index();
        System.out.println("receipt verified: " + dataSet + " is leaf " + leaf);
      }
    };
  }
}
