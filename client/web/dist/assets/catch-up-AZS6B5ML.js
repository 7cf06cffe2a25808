import{a,b}from"./chunk-QHF3XRFG.js";import"./chunk-G3L2ILTE.js";export{a as CatchUpBar,b as Earlier};
