import{a,b}from"./chunk-LFN3QAYX.js";import"./chunk-YBDBZCE7.js";export{a as CatchUpBar,b as Earlier};
