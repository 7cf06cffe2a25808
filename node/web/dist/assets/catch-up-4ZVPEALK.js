import{a,b}from"./chunk-E4JGO2S5.js";import"./chunk-AVRB36PD.js";export{a as CatchUpBar,b as Earlier};
