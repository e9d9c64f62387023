package muniment.client;

/**
 * Marks a record that is serializable from Java 17 on, where the version in {@code src/main/java17}
 * replaces this one. The compiler refuses a serializable record for Java 11.
 */
interface SerializableRecord {}
