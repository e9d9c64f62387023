import { defineConfig } from "@playwright/test";

export default defineConfig({
  outputDir: "../target/explorer/results",
  reporter: [["list"], ["junit", { outputFile: "../target/explorer/junit.xml" }]],
  forbidOnly: true,
  workers: 1,
  timeout: 180_000,
  expect: { timeout: 60_000 },
  projects: [
    { name: "verifier", testDir: "tests/verifier" },
    { name: "browser", testDir: "tests/browser" },
    { name: "bench", testDir: "tests/bench", timeout: 1_200_000 },
  ],
});
