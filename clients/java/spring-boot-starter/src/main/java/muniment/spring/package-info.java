/** The Spring Boot starter. {@code docs/clients/spring.md} lists its properties and beans. */
package muniment.spring;
