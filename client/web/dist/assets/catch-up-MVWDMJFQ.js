import{a,b}from"./chunk-5UUWBP4T.js";import"./chunk-PIMNBIZK.js";export{a as CatchUpBar,b as Earlier};
