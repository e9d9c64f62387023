import { create } from "@bufbuild/protobuf";
import { expect, test } from "@playwright/test";

import { BureauPartiesSchema } from "../../src/gen/muniment/v1/parties_pb";
import { closest } from "../../src/names/closest";
import { identifierFault } from "../../src/names/identifier";
import { ownerOf } from "../../src/names/owner";
import { spellIdentifier, spellings, spellPart, spellText } from "../../src/names/spelling";
import { vectors } from "./support";

test("typed text has the spelling of the vectors", () => {
  const { text, identifier } = vectors<Record<"text" | "identifier", { input: string }[]>>("spelling");
  expect(Math.min(text.length, identifier.length)).toBeGreaterThan(0);
  expect(text.map(({ input }) => ({ input, text: spellText(input), part: spellPart(input) }))).toEqual(text);
  const spelled = identifier.map(({ input }) => ({
    input,
    identifier: identifierFault(spellIdentifier(input)) ? null : spellIdentifier(input),
    spellings: spellings(input),
  }));
  expect(spelled).toEqual(identifier);
});

test("identifiers are valid as the vectors say, except that personal data is not looked for", () => {
  const { identifiers } = vectors<{ identifiers: { identifier: string; valid: boolean }[] }>("record");
  const differing = identifiers.filter(
    ({ identifier, valid }) => valid === Boolean(identifierFault(identifier)),
  );
  expect(differing).toEqual([{ identifier: "driving:11010519491231002X", valid: false }]);
});

test("a list takes precedence over a suspended bureau's names and list", () => {
  const bureaus = [
    {
      bureau: 1,
      ownNames: ["bureau:a", "org:a"],
      parties: [{ code: "org:a-*" }],
      leafIndex: 5n,
      isSuspended: true,
    },
    {
      bureau: 2,
      ownNames: ["bureau:b"],
      parties: [{ code: "bureau:a" }, { code: "org:a-1" }],
      leafIndex: 9n,
    },
  ].map((bureau) => create(BureauPartiesSchema, bureau));
  const names = ["bureau:a", "org:a", "org:a-1", "org:a-10", "bureau:b", "org:b"];
  expect(names.map((name) => ownerOf(name, bureaus))).toEqual([2, 1, 2, 1, 2, undefined]);
});

test("the closest names come first, and unlike ones are not offered", () => {
  const known = [
    { name: "dataset:land-registers", title: "" },
    { name: "dataset:Land%20Register", title: "不动产登记" },
    { name: "dataset:50%", title: "" },
  ];
  const names = (typed: string) => closest(typed, known).map(({ name }) => name);
  expect(names("data:land registr")).toEqual(["dataset:Land%20Register", "dataset:land-registers"]);
  expect(names("dataset:不动产")).toEqual(["dataset:Land%20Register"]);
  expect(names("dataset:vaccinations")).toEqual([]);
});
