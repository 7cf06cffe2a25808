import{f as a,h as b,i as c}from"./chunk-K7SEZSTE.js";import"./chunk-LBSBSTHJ.js";export{c as Graph,b as pollMs,a as prefetchModel};
