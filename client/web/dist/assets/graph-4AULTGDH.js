import{g as a,h as b}from"./chunk-QEETMSJM.js";import"./chunk-E2DWLJXH.js";export{b as Graph,a as pollMs};
