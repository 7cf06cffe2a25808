import{a,b}from"./chunk-PK3VJTYY.js";import"./chunk-AXI4I5HF.js";export{a as CatchUpBar,b as Earlier};
