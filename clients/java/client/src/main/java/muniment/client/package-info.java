/**
 * Writes to and reads from a Muniment ledger, and verifies every proof. Start with {@link
 * muniment.client.MunimentClient}.
 */
package muniment.client;
