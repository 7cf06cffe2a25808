import{f as a,h as b,i as c}from"./chunk-WPJI3ZRX.js";import"./chunk-FYMXTFCM.js";export{c as Graph,b as pollMs,a as prefetchModel};
