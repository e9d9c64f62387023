/** Runs a development ledger for tests. Start with {@link muniment.junit.MunimentExtension}. */
package muniment.junit;
