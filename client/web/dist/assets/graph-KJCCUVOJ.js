import{f as a,h as b,i as c}from"./chunk-FGYR46FA.js";import"./chunk-YOWDQRZQ.js";export{c as Graph,b as pollMs,a as prefetchModel};
