import{a,b}from"./chunk-K4FAKIFU.js";import"./chunk-VF7GSH6S.js";export{a as CatchUpBar,b as Earlier};
