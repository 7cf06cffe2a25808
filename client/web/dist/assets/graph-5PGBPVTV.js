import{f as a,h as b,i as c}from"./chunk-OFG6HXWT.js";import"./chunk-M5OL7WW6.js";export{c as Graph,b as pollMs,a as prefetchModel};
