import{f as a,h as b,i as c}from"./chunk-QTXWIMCT.js";import"./chunk-LWYM2VBV.js";export{c as Graph,b as pollMs,a as prefetchModel};
