import{g as a,h as b}from"./chunk-KS7ENHBH.js";import"./chunk-XO5WV4JS.js";export{b as Graph,a as pollMs};
