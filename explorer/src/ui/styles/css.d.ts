// esbuild bundles the style sheets that an entry point imports.
declare module "*.css";
