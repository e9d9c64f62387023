// Language and theme: the browser's, until the reader chooses.

import { createContext } from "preact";
import type { ComponentChildren, JSX } from "preact";
import { useContext, useEffect, useLayoutEffect, useState } from "preact/hooks";

import { COMMON_TEXT } from "../text/common";
import type { Language, Table, Wording } from "../text/table";
import { Icon } from "./icon";
import { store, stored } from "./storage";

const LANGUAGE_TAGS: Table<string> = { en: "en", zh: "zh-Hans" };
const SYSTEM_DARK = matchMedia("(prefers-color-scheme: dark)");

const LanguageContext = createContext<{ language: Language; choose?: (language: Language) => void }>({
  language: "en",
});

export const WordingContext = createContext<Wording | undefined>(undefined);

export function useText<T>(table: Table<T>): T {
  const reworded = useContext(WordingContext)?.get(table) as Table<T> | undefined;
  return (reworded ?? table)[useContext(LanguageContext).language];
}

export function LanguageProvider({ children }: { children: ComponentChildren }): JSX.Element {
  const [language, setLanguage] = useState<Language>(() =>
    (stored("language") ?? navigator.language).startsWith("zh") ? "zh" : "en",
  );
  useLayoutEffect(() => {
    document.documentElement.lang = LANGUAGE_TAGS[language];
  }, [language]);
  const choose = (chosen: Language): void => {
    store("language", chosen);
    setLanguage(chosen);
  };
  return <LanguageContext.Provider value={{ language, choose }}>{children}</LanguageContext.Provider>;
}

export function LanguageSwitch(): JSX.Element {
  const { language, choose } = useContext(LanguageContext);
  const other = language === "en" ? "zh" : "en";
  return (
    <button type="button" class="quiet" lang={LANGUAGE_TAGS[other]} onClick={() => choose?.(other)}>
      {COMMON_TEXT[language].otherLanguage}
    </button>
  );
}

function prefersDark(): boolean {
  const chosen = stored("theme");
  return chosen ? chosen === "dark" : SYSTEM_DARK.matches;
}

export function ThemeSwitch(): JSX.Element {
  const { darkTheme } = useText(COMMON_TEXT);
  const [isDark, setDark] = useState(prefersDark);
  useEffect(() => {
    const follow = (): void => setDark(prefersDark());
    SYSTEM_DARK.addEventListener("change", follow);
    return () => SYSTEM_DARK.removeEventListener("change", follow);
  }, []);
  useLayoutEffect(() => {
    document.documentElement.dataset.theme = isDark ? "dark" : "light";
  }, [isDark]);
  const toggle = (): void => {
    store("theme", isDark ? "light" : "dark");
    setDark(!isDark);
  };
  return (
    <button type="button" class="quiet" aria-label={darkTheme} aria-pressed={isDark} onClick={toggle}>
      <Icon name={isDark ? "moon" : "sun"} />
    </button>
  );
}
