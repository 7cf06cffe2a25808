// An on-demand part imports its style sheet for the side effect. See styles.mjs.
declare module "*.css";
