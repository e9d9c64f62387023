// The building blocks of every page.

import type { ComponentChildren, JSX } from "preact";
import { useEffect, useId } from "preact/hooks";

import { COMMON_TEXT } from "../text/common";
import { Icon } from "./icon";
import { LanguageSwitch, ThemeSwitch, useText } from "./preferences";

interface Parent {
  children?: ComponentChildren;
}

export function Masthead({ product, children }: Parent & { product: string }): JSX.Element {
  // The fragment is the route, so the link must not navigate.
  const skip = (event: Event): void => {
    event.preventDefault();
    document.querySelector("h1")?.focus();
  };
  return (
    <header class="masthead">
      <a class="skip" href="#content" onClick={skip}>
        {useText(COMMON_TEXT).skip}
      </a>
      <p class="brand">
        <Icon name="seal" /> <b>Muniment</b> {product}
      </p>
      {children}
      <div class="switches">
        <LanguageSwitch />
        <ThemeSwitch />
      </div>
    </header>
  );
}

/** The page's heading, which also names the tab. Its children are the lead. */
export function Title({ text, children }: Parent & { text: string }): JSX.Element {
  useEffect(() => {
    document.title = `${text} · Muniment`;
  }, [text]);
  return (
    <div class="title">
      <h1 tabIndex={-1}>{text}</h1>
      {children && <p>{children}</p>}
    </div>
  );
}

interface CardProps extends Parent {
  title: string;
  /** Shown beside the title. */
  aside?: ComponentChildren;
  /** Whether focus goes here, instead of to the page's heading, after navigation. */
  isResult?: boolean;
}

export function Card({ title, aside, isResult, children }: CardProps): JSX.Element {
  const id = useId();
  return (
    <section class="card" aria-labelledby={id}>
      <div class="card-head">
        <h2 id={id} tabIndex={-1} data-result={isResult}>
          {title}
        </h2>
        {aside}
      </div>
      {children}
    </section>
  );
}

export function Facts({ children }: Parent): JSX.Element {
  return <dl class="facts">{children}</dl>;
}

export function Fact({ name, children }: Parent & { name: string }): JSX.Element {
  return (
    <div>
      <dt>{name}</dt>
      <dd>{children}</dd>
    </div>
  );
}

export function Figure({ name, children }: Parent & { name: string }): JSX.Element {
  return (
    <p class="figure">
      <span>{name}</span> <b>{children}</b>
    </p>
  );
}
