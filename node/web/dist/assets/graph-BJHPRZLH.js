import{g as a,h as b}from"./chunk-IEZKK24G.js";import"./chunk-LKEKGI62.js";export{b as Graph,a as pollMs};
