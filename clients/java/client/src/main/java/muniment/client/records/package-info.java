/**
 * Records as Java values. A {@link muniment.client.records.LedgerRecord} is an envelope around one
 * {@link muniment.client.records.Body}.
 *
 * <p>An id is a string of the form {@code scheme:value}, such as {@code bureau:hefei}. An earlier
 * record is named by its leaf number. Lists may be in any order and may repeat values. Unset text
 * is empty, and unset numbers are 0. {@code proto/muniment/v1/record.proto} gives the limits of
 * every field.
 */
package muniment.client.records;
