import{g as a,h as b}from"./chunk-ECEJ2VOS.js";import"./chunk-HEMGIX2I.js";export{b as Graph,a as pollMs};
