import{f as a,h as b,i as c}from"./chunk-ZPZF4QKN.js";import"./chunk-4LGVNLRJ.js";export{c as Graph,b as pollMs,a as prefetchModel};
