/** The Spring Boot starter. {@code docs/clients/java.md} lists its properties and beans. */
package muniment.spring;
