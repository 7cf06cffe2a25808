import{a,b}from"./chunk-WGYWF4BU.js";import"./chunk-YIV7BVCE.js";export{a as CatchUpBar,b as Earlier};
