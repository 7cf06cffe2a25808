import{g as a,h as b}from"./chunk-56YNGJIK.js";import"./chunk-PIMNBIZK.js";export{b as Graph,a as pollMs};
