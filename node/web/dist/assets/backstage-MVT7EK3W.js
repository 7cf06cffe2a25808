import{a,b,c}from"./chunk-P2DXLNC7.js";import"./chunk-OMGD4TSU.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
