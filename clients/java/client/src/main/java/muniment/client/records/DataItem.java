package muniment.client.records;

import muniment.v1.RecordOuterClass;

/**
 * One item of a catalogue entry.
 *
 * @param code the item's code within the entry
 * @param name the item's name
 * @param sensitivity 1 (public) to 4 (core), or 0 if not stated
 */
public record DataItem(String code, String name, int sensitivity) {
  static DataItem from(RecordOuterClass.Item item) {
    return new DataItem(item.getCode(), item.getName(), item.getSensitivity());
  }

  RecordOuterClass.Item toMessage() {
    return RecordOuterClass.Item.newBuilder()
        .setCode(code)
        .setName(name)
        .setSensitivity(sensitivity)
        .build();
  }
}
