package muniment.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The contents of the resource {@code rules.txt}, which explains them. */
final class FieldRules {
  /** The rules of one message. */
  record Shape(boolean isFact, List<Rule> fields) {}

  /** Limits a field. If it is a list, {@code count} limits its length and the rest each value. */
  record Rule(String field, boolean isOptional, Limits count, String kind, Limits limits) {}

  /** Inclusive limits, both unsigned. */
  record Limits(long min, long max) {}

  private static final Map<String, Pattern> PATTERNS = new HashMap<>();
  private static final Map<String, Shape> SHAPES = new HashMap<>();

  static {
    List<Rule> fields = null;
    for (String line : read().split("\\R")) {
      if (line.isEmpty() || line.startsWith("#")) {
        continue;
      }
      String[] words = line.split(" ", 3);
      if (line.startsWith("[")) {
        fields = new ArrayList<>();
        SHAPES.put(line.substring(1, line.indexOf(']')), new Shape(words.length > 1, fields));
      } else if (words[1].equals("=")) {
        PATTERNS.put(words[0], Pattern.compile(words[2]));
      } else {
        fields.add(rule(new ArrayDeque<>(List.of(line.split(" ")))));
      }
    }
  }

  private FieldRules() {}

  static Shape shape(String message) {
    return SHAPES.get(message);
  }

  static Matcher matcher(String pattern, String text) {
    return PATTERNS.get(pattern).matcher(text);
  }

  static boolean finds(String pattern, String text) {
    return matcher(pattern, text).find();
  }

  private static String read() {
    try (InputStream in = FieldRules.class.getResourceAsStream("rules.txt")) {
      return new String(in.readAllBytes(), UTF_8);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static Rule rule(Deque<String> words) {
    String field = words.pop();
    boolean isOptional = words.remove("optional");
    Limits count = words.remove("list") ? limits(words.pop()) : null;
    String kind = words.pop();
    return new Rule(field, isOptional, count, kind, words.isEmpty() ? null : limits(words.pop()));
  }

  private static Limits limits(String text) {
    String[] ends = text.split("\\.\\.");
    return new Limits(Long.parseLong(ends[0]), ends.length > 1 ? Long.parseLong(ends[1]) : -1);
  }
}
