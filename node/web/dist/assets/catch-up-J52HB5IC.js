import{b as a,c as b}from"./chunk-OA27WGAS.js";import"./chunk-QMPBOBN5.js";import"./chunk-RW6TGM7Q.js";import"./chunk-W5L2V7OW.js";export{a as CatchUpBar,b as Earlier};
