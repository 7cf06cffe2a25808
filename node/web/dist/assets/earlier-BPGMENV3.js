import{a,b,c}from"./chunk-J67UM44C.js";import"./chunk-XOGDNBWI.js";import"./chunk-CSFUTW33.js";import"./chunk-6ZNLBE73.js";export{c as CatchUpControls,b as Earlier,a as Missed};
