import{g as a,h as b}from"./chunk-JGCC4ZB2.js";import"./chunk-O3EFNLNY.js";export{b as Graph,a as pollMs};
