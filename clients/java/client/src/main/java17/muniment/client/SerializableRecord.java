package muniment.client;

import java.io.Serializable;

/** Marks a record that is serializable from Java 17 on. */
interface SerializableRecord extends Serializable {}
