import{a,b}from"./chunk-2ZXDF75H.js";import"./chunk-LWYM2VBV.js";export{a as CatchUpBar,b as Earlier};
