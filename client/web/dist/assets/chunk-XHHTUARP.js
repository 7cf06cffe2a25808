import{Ia as r,Ja as o}from"./chunk-QSZSMYP4.js";function t(){return r(o().state).door?.publicUrl??location.origin}export{t as a};
