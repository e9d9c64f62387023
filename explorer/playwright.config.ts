import { defineConfig } from "@playwright/test";

/** A run empties its project's output directory, so projects that run side by side cannot share one. */
function project(name: string) {
  return { name, testDir: `tests/${name}`, outputDir: `../target/explorer/results/${name}` };
}

export default defineConfig({
  reporter: [["list"], ["junit", { outputFile: "../target/explorer/junit.xml" }]],
  forbidOnly: true,
  workers: 1,
  timeout: 180_000,
  expect: { timeout: 60_000 },
  projects: [project("verifier"), project("browser")],
});
