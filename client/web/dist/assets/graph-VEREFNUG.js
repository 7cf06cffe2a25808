import{f as a,h as b,i as c}from"./chunk-YSXVDHAE.js";import"./chunk-43ZOUM43.js";export{c as Graph,b as pollMs,a as prefetchModel};
