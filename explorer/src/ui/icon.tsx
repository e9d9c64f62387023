import type { JSX } from "preact";

const RING = "M8 1.5a6.5 6.5 0 1 0 0 13a6.5 6.5 0 0 0 0-13";

const PATHS = {
  good: `${RING}M5 8.2l2.1 2.1L11 6`,
  bad: `${RING}M5.7 5.7l4.6 4.6m0-4.6l-4.6 4.6`,
  plain: `${RING}M5.5 8h5`,
  warning: "M8 2l6.5 11.5h-13zM8 6.5v3M8 11.5v.1",
  unproven: `${RING}M6.2 6.4a1.8 1.8 0 1 1 2.6 1.6c-.5.3-.8.6-.8 1.2M8 11.4v.1`,
  download: "M8 2v8M4.5 7l3.5 3.5L11.5 7M2.5 13.5h11",
  add: "M8 3.5v9M3.5 8h9",
  sun: "M8 5a3 3 0 1 0 0 6a3 3 0 0 0 0-6M8 1v1.5M8 13.5V15M1 8h1.5M13.5 8H15M3 3l1 1M12 12l1 1M3 13l1-1M12 4l1-1",
  moon: "M13.5 9.5a6 6 0 1 1-7-7a5 5 0 0 0 7 7",
  seal: "M3 1.5h10v7c0 3-2.5 5-5 6c-2.5-1-5-3-5-6zM5.5 5h5M5.5 7.5h5M7 10h2",
};

/** A decoration. Text beside it must carry the meaning. */
export function Icon({ name }: { name: keyof typeof PATHS }): JSX.Element {
  return (
    <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}
