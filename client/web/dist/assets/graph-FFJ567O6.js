import{f as a,h as b,i as c}from"./chunk-HGJZ5HSS.js";import"./chunk-G3L2ILTE.js";export{c as Graph,b as pollMs,a as prefetchModel};
