import{g as a,h as b}from"./chunk-DBTPPMXL.js";import"./chunk-2HEQOGC3.js";export{b as Graph,a as pollMs};
